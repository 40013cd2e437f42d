package dev.holdfast.e2e;

import java.util.List;
import java.util.regex.Pattern;

/** The text of a page in {@code docs}, from one heading to the next. */
record ManualSection(String text) {

    static ManualSection of(String page, String heading) {
        return Pattern.compile("(?m)^#+ ")
                .splitAsStream(Project.read(Project.ROOT.resolve("docs").resolve(page)))
                .filter(section -> section.startsWith(heading + "\n"))
                .map(ManualSection::new)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(page + " has no heading \"" + heading + "\""));
    }

    /** Returns its code blocks of one language, in order. */
    List<String> blocks(String language) {
        return Pattern.compile("(?ms)^```" + language + "\n(.*?)^```")
                .matcher(text)
                .results()
                .map(found -> found.group(1))
                .toList();
    }
}
