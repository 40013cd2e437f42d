package dev.holdfast.spring;

import java.lang.reflect.Method;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;
import org.springframework.util.ClassUtils;

/**
 * Scans one method of a {@link Runnable} bean whose {@code run} is guarded, and rejects it if it passes {@code this} to a
 * scheduler or an executor. Those calls bypass the proxy, so all pods would run them.
 *
 * <p>The scan does not track values, but reasons by elimination: a method that passes a {@code Runnable}, and gets none
 * from a parameter, a field, a cast, a call, a lambda or a constructor, passes {@code this}.
 */
final class SelfSchedulingDetector extends MethodVisitor {

    private static final Pattern SCHEDULER_INTERNAL_NAME =
            Pattern.compile("(org/springframework/(scheduling|core/task)|java/util/concurrent)/.*");

    private final Method guardedRun;
    private final String scannedMethodName;
    private boolean passesRunnableToScheduler;
    private boolean mayHaveOtherRunnable;

    /**
     * Creates a visitor for one instance method.
     *
     * @param next the visitor that also receives the method's instructions
     */
    SelfSchedulingDetector(Method guardedRun, String name, String descriptor, MethodVisitor next) {
        super(SpringAsmInfo.ASM_VERSION, next);
        this.guardedRun = guardedRun;
        this.scannedMethodName = name;
        List.of(Type.getArgumentTypes(descriptor)).forEach(this::recordValueOf);
    }

    private void recordValueOf(Type type) {
        Type element = type.getSort() == Type.ARRAY ? type.getElementType() : type;
        if (element.getSort() == Type.OBJECT && !mayHaveOtherRunnable) {
            try {
                mayHaveOtherRunnable = Runnable.class.isAssignableFrom(ClassUtils.forName(
                        element.getClassName(), guardedRun.getDeclaringClass().getClassLoader()));
            } catch (ClassNotFoundException | LinkageError e) {
                mayHaveOtherRunnable = true;
            }
        }
    }

    @Override
    public void visitFieldInsn(int opcode, String owner, String field, String descriptor) {
        recordValueOf(Type.getType(descriptor));
        super.visitFieldInsn(opcode, owner, field, descriptor);
    }

    @Override
    public void visitTypeInsn(int opcode, String type) {
        recordValueOf(Type.getObjectType(type));
        super.visitTypeInsn(opcode, type);
    }

    @Override
    public void visitMethodInsn(int opcode, String owner, String method, String descriptor, boolean isInterface) {
        recordValueOf(Type.getReturnType(descriptor));
        passesRunnableToScheduler |=
                SCHEDULER_INTERNAL_NAME.matcher(owner).matches() && descriptor.startsWith("(Ljava/lang/Runnable;");
        super.visitMethodInsn(opcode, owner, method, descriptor, isInterface);
    }

    @Override
    public void visitInvokeDynamicInsn(String method, String descriptor, Handle factory, Object... arguments) {
        recordValueOf(Type.getReturnType(descriptor));
        super.visitInvokeDynamicInsn(method, descriptor, factory, arguments);
    }

    @Override
    public void visitEnd() {
        if (passesRunnableToScheduler && !mayHaveOtherRunnable) {
            throw GuardedMethod.cannotGuardError(
                    guardedRun,
                    scannedMethodName
                            + " passes this to a scheduler, which bypasses Spring's proxy, so all pods run it;"
                            + " use @Scheduled, or move it to another bean");
        }
        super.visitEnd();
    }
}
