package dev.holdfast.spring;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.BeanReference;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;

/** The parsed SpEL expression of a method's {@link Locked#key}. Thread-safe. */
final class KeyExpression {

    /**
     * Matches the default {@code toString} of an object or array, such as {@code com.example.Order@1b6d3586}, anywhere
     * in a key.
     */
    private static final Pattern DEFAULT_OBJECT_TO_STRING_PATTERN =
            Pattern.compile("[.\\[][A-Z][\\w$]*+;?@[0-9a-f]{5,8}(?![\\w.-])");

    private final ParameterNameDiscoverer parameterNameDiscoverer = new DefaultParameterNameDiscoverer();
    private final Method method;
    private final SpelExpression expression;

    /**
     * Parses and validates the expression.
     *
     * @throws IllegalArgumentException if the text is not a valid SpEL expression over the method's parameters
     */
    KeyExpression(String text, Method method) {
        this.method = method;
        try {
            expression = new SpelExpressionParser().parseRaw(text);
        } catch (ParseException | IllegalStateException e) {
            throw new IllegalArgumentException("the key " + text + " is no SpEL; write #id or 'order-' + #id", e);
        }
        requireOnlyParameterReferences(expression.getAST());
    }

    /**
     * Rejects references to anything but the method's parameters. SpEL evaluates an unknown variable as null, which
     * would give all calls the same key.
     */
    private void requireOnlyParameterReferences(SpelNode node) {
        String text = node.toStringAST();
        if (node instanceof PropertyOrFieldReference) {
            throw new IllegalArgumentException("the key has the word " + text + "; write #" + text
                    + " for a parameter, or '" + text + "' for a text");
        }
        if (node instanceof BeanReference) {
            throw new IllegalArgumentException(
                    "the key refers to the bean " + text + "; pass its value as a parameter");
        }
        if (node instanceof VariableReference && !isParameter(text.substring(1))) {
            throw new IllegalArgumentException(
                    "it has no parameter " + text + "; correct the key, compile with -parameters, or write #p0");
        }
        // In a.b.c, only a must be a parameter. The other parts are its properties.
        for (int i = 0; i < (node instanceof CompoundExpression ? 1 : node.getChildCount()); i++) {
            requireOnlyParameterReferences(node.getChild(i));
        }
    }

    private boolean isParameter(String name) {
        return List.of(Objects.requireNonNullElse(parameterNameDiscoverer.getParameterNames(method), new String[0]))
                        .contains(name)
                || (name.matches("[ap]\\d{1,3}") && Integer.parseInt(name.substring(1)) < method.getParameterCount());
    }

    /**
     * Evaluates the key for the arguments of one call.
     *
     * @throws IllegalArgumentException if the value is null, empty, a collection or an array, or its string form would
     *     differ between pods
     */
    String evaluate(Object[] arguments) {
        Object value = expression.getValue(
                new MethodBasedEvaluationContext(method, method, arguments, parameterNameDiscoverer));
        String problem = "the key " + expression.getExpressionString() + " of " + method.getName();
        if (value == null || value.toString().isEmpty()) {
            throw new IllegalArgumentException(problem + " is null or empty");
        }
        if (value instanceof Collection || value.getClass().isArray()) {
            throw new IllegalArgumentException(problem + " has several values; call Holdfast.withKeys");
        }
        String text = value.toString();
        if (DEFAULT_OBJECT_TO_STRING_PATTERN.matcher(text).find()) {
            throw new IllegalArgumentException(problem + " has an object with no toString of its own; use its id");
        }
        return text;
    }
}
