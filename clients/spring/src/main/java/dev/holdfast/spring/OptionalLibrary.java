package dev.holdfast.spring;

import java.util.stream.Stream;
import org.springframework.util.ClassUtils;

/** The optional dependencies of the starter. Check that one is present before using any of its classes. */
enum OptionalLibrary {
    SPRING_INTEGRATION("org.springframework.integration.support.locks.LockRegistry"),
    SPRING_TRANSACTIONS("org.springframework.transaction.support.TransactionSynchronizationManager"),
    SPRING_TEST(TransactionChecks.TEST_TRANSACTION_CLASS_NAME),
    JPA("org.springframework.orm.jpa.EntityManagerHolder", "jakarta.persistence.EntityManager"),
    HIBERNATE("org.hibernate.Session"),
    HOLDFAST_JDBC("dev.holdfast.jdbc.FencedDataSource"),
    SHEDLOCK("net.javacrumbs.shedlock.core.LockProvider");

    private final boolean isPresent;

    OptionalLibrary(String... classes) {
        isPresent =
                Stream.of(classes).allMatch(name -> ClassUtils.isPresent(name, OptionalLibrary.class.getClassLoader()));
    }

    /**
     * Makes this module read the unnamed module. An application on the module path may leave the optional libraries on
     * the class path, which a named module cannot access by default.
     */
    static void addReadsToUnnamedModule() {
        OptionalLibrary.class
                .getModule()
                .addReads(ClassLoader.getSystemClassLoader().getUnnamedModule());
    }

    boolean isPresent() {
        addReadsToUnnamedModule();
        return isPresent;
    }
}
