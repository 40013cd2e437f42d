package dev.holdfast.jdbc;

import java.util.List;
import java.util.regex.Pattern;

/**
 * The database table that stores the fencing tokens.
 *
 * @param name the table's SQL identifier, which may be qualified or quoted
 * @param isDefault whether the application relies on the default table instead of naming one
 */
record FenceTable(String name, boolean isDefault) {

    static final FenceTable DEFAULT = new FenceTable("fence", true);

    private static final Pattern IDENTIFIER =
            Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_$]*+|\"[^\"`\\\\\\p{Cc}]++\"|`[^\"`\\\\\\p{Cc}]++`");
    private static final Pattern QUALIFIED_NAME =
            Pattern.compile("(?:(?:" + IDENTIFIER + ")\\.){0,2}(?:" + IDENTIFIER + ")");

    /** Parses a table name given by the application. It must be a valid identifier, because it is inserted into SQL. */
    static FenceTable parse(String name) {
        if (!QUALIFIED_NAME.matcher(name.strip()).matches()) {
            throw new IllegalArgumentException("'" + name + "' is not the name of a table; write it as in SQL,"
                    + " such as public.fence, and quote a part that has other characters than letters, digits and _");
        }
        return new FenceTable(name.strip(), false);
    }

    /** Returns the dot-separated parts of the name, such as schema and table, without quotes. */
    List<String> nameParts() {
        return IDENTIFIER
                .matcher(name)
                .results()
                .map(part -> part.group().replaceAll("[\"`]", ""))
                .toList();
    }

    /** Returns the SQL with this table's name substituted for {@code $table}. */
    String substituteInto(String sql) {
        return sql.replace("$table", name);
    }
}
