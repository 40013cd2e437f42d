package dev.holdfast.jdbc;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** A JPA entity for the tests. */
@Entity
class Report {

    @Id
    String body = "";

    Report() {}

    Report(String body) {
        this.body = body;
    }
}
