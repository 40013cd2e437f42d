package dev.holdfast.spring;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;
import org.springframework.core.BridgeMethodResolver;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Scans a bean's bytecode for self-invocations of its guarded methods, which bypass the proxy. A call is reported only
 * if the calling method uses no other instance of the same class, because that instance could be the proxy.
 */
final class SelfCalls extends ClassVisitor {

    private final String owner;
    private final Map<String, Guard> guards;

    /**
     * Creates a visitor for one class of the bean's hierarchy.
     *
     * @param guards the guarded methods, keyed by name plus JVM descriptor, including those of their bridge methods
     */
    private SelfCalls(Class<?> type, Map<String, Guard> guards) {
        super(SpringAsmInfo.ASM_VERSION);
        this.owner = Type.getInternalName(type);
        this.guards = guards;
    }

    /**
     * Checks that neither the bean's class nor a supertype calls one of the guarded methods on {@code this}.
     *
     * @param isExempt selects the supertypes whose self-invocations do go through the proxy
     * @throws IllegalStateException for the first self-invocation found
     */
    static void refuse(Class<?> bean, List<Guard> found, Predicate<Class<?>> isExempt) {
        if (found.isEmpty()) {
            return;
        }
        Map<String, Guard> guards = new HashMap<>();
        // Include bridge methods, because a generic base class calls the bridge instead of the guarded method.
        for (Method method : ReflectionUtils.getAllDeclaredMethods(bean)) {
            found.stream()
                    .filter(guard -> guard.method().getName().equals(method.getName())
                            && guard.method().equals(BridgeMethodResolver.findBridgedMethod(method)))
                    .forEach(guard -> guards.put(method.getName() + Type.getMethodDescriptor(method), guard));
        }
        for (Class<?> type :
                hierarchy(bean).distinct().filter(isExempt.negate()).toList()) {
            try (InputStream file = type.getResourceAsStream(ClassUtils.getClassFileName(type))) {
                if (file != null) { // A native image has no class files.
                    new ClassReader(file).accept(new SelfCalls(type, guards), ClassReader.SKIP_DEBUG);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    @Override
    public @Nullable MethodVisitor visitMethod(
            int access, String name, String descriptor, @Nullable String signature, String @Nullable [] exceptions) {
        return (access & (Opcodes.ACC_BRIDGE | Opcodes.ACC_STATIC)) == 0 ? new CallingMethod(name, descriptor) : null;
    }

    /**
     * Returns a type and its supertypes, except for JDK and Spring interfaces, whose default methods are rarely called.
     */
    private static Stream<Class<?>> hierarchy(@Nullable Class<?> type) {
        if (type == null
                || type == Object.class
                || (type.isInterface() && type.getName().matches("(java|org\\.springframework)\\..*"))) {
            return Stream.empty();
        }
        return Stream.concat(
                Stream.concat(Stream.of(type), hierarchy(type.getSuperclass())),
                Stream.of(type.getInterfaces()).flatMap(SelfCalls::hierarchy));
    }

    private List<Guard> guardsOf(String name, String descriptor) {
        Guard guard = guards.get(name + descriptor);
        return guard == null ? List.of() : List.of(guard);
    }

    private final class CallingMethod extends MethodVisitor {

        private final String name;
        private final List<Guard> own;
        private final List<Guard> called = new ArrayList<>();
        private boolean hasOtherObject;

        CallingMethod(String name, String descriptor) {
            super(SpringAsmInfo.ASM_VERSION);
            this.name = name;
            this.own = guardsOf(name, descriptor);
            sees(descriptor);
        }

        private void sees(String descriptor) {
            hasOtherObject |= descriptor.contains('L' + owner + ';');
        }

        @Override
        public void visitFieldInsn(int opcode, String of, String field, String descriptor) {
            sees(descriptor);
        }

        @Override
        public void visitTypeInsn(int opcode, String type) {
            sees('L' + type + ';');
        }

        @Override
        public void visitMethodInsn(int opcode, String of, String method, String descriptor, boolean isInterface) {
            sees(Type.getReturnType(descriptor).getDescriptor());
            if (of.equals(owner)) {
                called.addAll(guardsOf(method, descriptor));
            }
        }

        /**
         * Detects {@code this::method}. A bound method reference captures one argument, unlike {@code Type::method}.
         */
        @Override
        public void visitInvokeDynamicInsn(String method, String descriptor, Handle factory, Object... arguments) {
            for (Object argument : arguments) {
                if (argument instanceof Handle target
                        && target.getOwner().equals(owner)
                        && Type.getArgumentTypes(descriptor).length == 1) {
                    called.addAll(guardsOf(target.getName(), target.getDesc()));
                }
            }
        }

        @Override
        public void visitEnd() {
            for (Guard guard : called) {
                boolean leadsAlready = guard.key().isEmpty()
                        && own.stream().anyMatch(outer -> outer.lock().equals(guard.lock()));
                if (!hasOtherObject && !leadsAlready) {
                    throw Guard.refusal(
                            guard.method(),
                            name + " calls it on this, which does not pass Spring's proxy; move it to another bean");
                }
            }
        }
    }
}
