/** Checks fencing tokens in PostgreSQL, MySQL, MariaDB and H2, to reject the late writes of a stalled lock holder. */
@NullMarked
package dev.holdfast.jdbc;

import org.jspecify.annotations.NullMarked;
