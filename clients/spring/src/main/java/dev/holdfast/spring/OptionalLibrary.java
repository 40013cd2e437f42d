package dev.holdfast.spring;

import java.util.stream.Stream;
import org.springframework.util.ClassUtils;

/** The libraries that an application may lack. Check one before the first use of its classes. */
enum OptionalLibrary {
    INTEGRATION("org.springframework.integration.support.locks.LockRegistry"),
    TRANSACTIONS("org.springframework.transaction.support.TransactionSynchronizationManager"),
    JPA("org.springframework.orm.jpa.EntityManagerHolder", "jakarta.persistence.EntityManager"),
    HIBERNATE("org.hibernate.Session"),
    FENCING("dev.holdfast.jdbc.FencedDataSource"),
    SHEDLOCK("net.javacrumbs.shedlock.core.LockProvider");

    private final boolean isPresent;

    OptionalLibrary(String... classes) {
        isPresent =
                Stream.of(classes).allMatch(name -> ClassUtils.isPresent(name, OptionalLibrary.class.getClassLoader()));
    }

    /** A program on the module path may leave these libraries on the class path, which a named module does not read by itself. */
    static void readClassPath() {
        OptionalLibrary.class
                .getModule()
                .addReads(ClassLoader.getSystemClassLoader().getUnnamedModule());
    }

    boolean isPresent() {
        readClassPath();
        return isPresent;
    }
}
