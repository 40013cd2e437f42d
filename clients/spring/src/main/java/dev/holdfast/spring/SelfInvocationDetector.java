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
 * Scans a bean's bytecode for calls of its {@link Locked} and {@link LeaderOnly} methods on {@code this}. Such calls
 * bypass the proxy, and so the lock. The scan does not track the receiver of a call. So it skips a calling method that
 * may use another instance of the same class, because that instance could be the proxy.
 */
final class SelfInvocationDetector extends ClassVisitor {

    private final String scannedClassInternalName;
    private final boolean isRunnable;
    private final Map<String, GuardedMethod> guardedMethodsBySignature;

    /**
     * Creates a visitor for one class of the bean's hierarchy.
     *
     * @param guardedMethodsBySignature the guarded methods, keyed by name plus JVM descriptor, including those of their bridge methods
     */
    private SelfInvocationDetector(Class<?> type, Map<String, GuardedMethod> guardedMethodsBySignature) {
        super(SpringAsmInfo.ASM_VERSION);
        this.scannedClassInternalName = Type.getInternalName(type);
        this.isRunnable = Runnable.class.isAssignableFrom(type);
        this.guardedMethodsBySignature = guardedMethodsBySignature;
    }

    /**
     * Checks that neither the bean's class nor a supertype calls one of the guarded methods on {@code this}, or makes a
     * scheduler do so.
     *
     * @param isExempt selects the supertypes whose self-invocations do go through the proxy
     * @throws IllegalStateException for the first self-invocation found
     */
    static void rejectSelfInvocations(
            Class<?> beanClass, List<GuardedMethod> guardedMethods, Predicate<Class<?>> isExempt) {
        if (guardedMethods.isEmpty()) {
            return;
        }
        Map<String, GuardedMethod> guardedMethodsBySignature = new HashMap<>();
        // Include bridge methods, because a generic base class calls the bridge instead of the guarded method.
        for (Method method : ReflectionUtils.getAllDeclaredMethods(beanClass)) {
            guardedMethods.stream()
                    .filter(guardedMethod -> guardedMethod.method().getName().equals(method.getName())
                            && guardedMethod.method().equals(BridgeMethodResolver.findBridgedMethod(method)))
                    .forEach(guardedMethod -> guardedMethodsBySignature.put(
                            method.getName() + Type.getMethodDescriptor(method), guardedMethod));
        }
        for (Class<?> type :
                typeHierarchy(beanClass).distinct().filter(isExempt.negate()).toList()) {
            try (InputStream file = type.getResourceAsStream(ClassUtils.getClassFileName(type))) {
                if (file != null) { // A native image has no class files.
                    new ClassReader(file)
                            .accept(
                                    new SelfInvocationDetector(type, guardedMethodsBySignature),
                                    ClassReader.SKIP_DEBUG);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    @Override
    public @Nullable MethodVisitor visitMethod(
            int access, String name, String descriptor, @Nullable String signature, String @Nullable [] exceptions) {
        if ((access & (Opcodes.ACC_BRIDGE | Opcodes.ACC_STATIC)) != 0) {
            return null;
        }
        MethodVisitor calls = new CallerMethodVisitor(name, descriptor);
        GuardedMethod run = guardedMethodsBySignature.get("run()V");
        return run == null || !isRunnable ? calls : new SelfSchedulingDetector(run.method(), name, descriptor, calls);
    }

    /**
     * Returns a type and its supertypes, except for JDK and Spring interfaces, whose default methods are rarely called.
     */
    private static Stream<Class<?>> typeHierarchy(@Nullable Class<?> type) {
        if (type == null
                || type == Object.class
                || (type.isInterface() && type.getName().matches("(java|org\\.springframework)\\..*"))) {
            return Stream.empty();
        }
        return Stream.concat(
                Stream.concat(Stream.of(type), typeHierarchy(type.getSuperclass())),
                Stream.of(type.getInterfaces()).flatMap(SelfInvocationDetector::typeHierarchy));
    }

    private List<GuardedMethod> guardedMethodsMatching(String name, String descriptor) {
        GuardedMethod guardedMethod = guardedMethodsBySignature.get(name + descriptor);
        return guardedMethod == null ? List.of() : List.of(guardedMethod);
    }

    private final class CallerMethodVisitor extends MethodVisitor {

        private final String callerMethodName;
        private final List<GuardedMethod> guardedMethodsMatchingCaller;
        private final List<GuardedMethod> calledGuardedMethods = new ArrayList<>();
        private boolean mayUseOtherInstanceOfScannedClass;

        CallerMethodVisitor(String name, String descriptor) {
            super(SpringAsmInfo.ASM_VERSION);
            this.callerMethodName = name;
            this.guardedMethodsMatchingCaller = guardedMethodsMatching(name, descriptor);
            recordIfDescriptorMentionsScannedClass(descriptor);
        }

        private void recordIfDescriptorMentionsScannedClass(String descriptor) {
            mayUseOtherInstanceOfScannedClass |= descriptor.contains('L' + scannedClassInternalName + ';');
        }

        @Override
        public void visitFieldInsn(int opcode, String of, String field, String descriptor) {
            recordIfDescriptorMentionsScannedClass(descriptor);
        }

        @Override
        public void visitTypeInsn(int opcode, String type) {
            recordIfDescriptorMentionsScannedClass('L' + type + ';');
        }

        @Override
        public void visitMethodInsn(int opcode, String of, String method, String descriptor, boolean isInterface) {
            recordIfDescriptorMentionsScannedClass(
                    Type.getReturnType(descriptor).getDescriptor());
            if (of.equals(scannedClassInternalName)) {
                calledGuardedMethods.addAll(guardedMethodsMatching(method, descriptor));
            }
        }

        /**
         * Detects {@code this::method}. In bytecode, such a bound method reference captures one argument, its receiver,
         * while {@code Type::method} captures none.
         */
        @Override
        public void visitInvokeDynamicInsn(String method, String descriptor, Handle factory, Object... arguments) {
            for (Object argument : arguments) {
                if (argument instanceof Handle target
                        && target.getOwner().equals(scannedClassInternalName)
                        && Type.getArgumentTypes(descriptor).length == 1) {
                    calledGuardedMethods.addAll(guardedMethodsMatching(target.getName(), target.getDesc()));
                }
            }
        }

        @Override
        public void visitEnd() {
            for (GuardedMethod guardedMethod : calledGuardedMethods) {
                boolean leadsAlready = guardedMethod.keyExpression().isEmpty()
                        && guardedMethodsMatchingCaller.stream()
                                .anyMatch(outer -> outer.lockName().equals(guardedMethod.lockName()));
                if (!mayUseOtherInstanceOfScannedClass && !leadsAlready) {
                    throw GuardedMethod.cannotGuardError(
                            guardedMethod.method(),
                            callerMethodName
                                    + " calls it on this, which does not pass Spring's proxy; move it to another bean");
                }
            }
        }
    }
}
