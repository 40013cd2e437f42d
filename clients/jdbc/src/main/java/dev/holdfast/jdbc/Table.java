package dev.holdfast.jdbc;

import java.util.List;
import java.util.regex.Pattern;

/**
 * The database table that stores the fencing tokens.
 *
 * @param name the table's SQL identifier, which may be qualified or quoted
 * @param isDefault whether the application relies on the default table instead of naming one
 */
record Table(String name, boolean isDefault) {

    static final Table DEFAULT = new Table("fence", true);

    private static final Pattern PART =
            Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_$]*+|\"[^\"`\\\\\\p{Cc}]++\"|`[^\"`\\\\\\p{Cc}]++`");
    private static final Pattern NAME = Pattern.compile("(?:(?:" + PART + ")\\.){0,2}(?:" + PART + ")");

    /** Parses a table name given by the application. It must be a valid identifier, because it is inserted into SQL. */
    static Table named(String name) {
        if (!NAME.matcher(name.strip()).matches()) {
            throw new IllegalArgumentException("'" + name + "' is not the name of a table; write it as in SQL,"
                    + " such as public.fence, and quote a part that has other characters than letters, digits and _");
        }
        return new Table(name.strip(), false);
    }

    /** Returns the dot-separated parts of the name, such as schema and table, without quotes. */
    List<String> parts() {
        return PART.matcher(name)
                .results()
                .map(part -> part.group().replaceAll("[\"`]", ""))
                .toList();
    }

    /** Returns the SQL with this table's name substituted for {@code $table}. */
    String in(String sql) {
        return sql.replace("$table", name);
    }
}
