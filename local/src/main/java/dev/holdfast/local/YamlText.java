package dev.holdfast.local;

import dev.holdfast.local.LauncherException.UsageException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.reader.UnicodeReader;

/**
 * The decoded text of a YAML or JSON file, normalized so that the YAML parser accepts what common editors and shells
 * write.
 *
 * @param fileName the file name, for error messages
 * @param text the content, with the same line numbers as the file
 */
record YamlText(String fileName, String text) {
    private static final Path STANDARD_INPUT = Path.of("-");

    /**
     * Matches an invisible or non-standard space character outside a comment. Such characters come from text that was
     * pasted from web pages and chats.
     */
    private static final Pattern INVISIBLE_CHARACTER = Pattern.compile("^[^#]*?([\\p{Z}\\p{Cf}&&[^ ]])");

    /** Reads a file, the standard input for {@code -}, or the YAML and JSON files of a directory, as kubectl does. */
    static List<YamlText> readAll(Path path, YamlLimits limits) throws UsageException {
        try {
            if (path.equals(STANDARD_INPUT)) {
                return List.of(of("standard input", System.in, limits));
            }
            var texts = new ArrayList<YamlText>();
            for (var file : Files.isDirectory(path) ? listResourceFiles(path) : List.of(path)) {
                try (var input = Files.newInputStream(file)) {
                    texts.add(of(String.valueOf(file.getFileName()), input, limits));
                }
            }
            return texts;
        } catch (NoSuchFileException _) {
            throw new UsageException(path + ": no such file; name an existing file with -f");
        } catch (IOException e) {
            throw new UsageException(path + ": cannot be read (" + e.getMessage() + "); name a readable file with -f");
        }
    }

    private static List<Path> listResourceFiles(Path directory) throws IOException {
        try (var files = Files.list(directory)) {
            return files.filter(file -> file.toString().matches("(?i).*\\.(ya?ml|json)") && Files.isRegularFile(file))
                    .sorted()
                    .toList();
        }
    }

    private static YamlText of(String fileName, InputStream input, YamlLimits limits)
            throws IOException, UsageException {
        try (var reader = new UnicodeReader(new ByteArrayInputStream(limits.read(fileName, input)))) {
            // Remove byte order marks on any line, because the input may be several concatenated files.
            var text = reader.readAllAsString().replaceAll("(?m)^\uFEFF", "");
            if (text.matches("(?s)\\s*\\{\\s*\".*")) {
                // Unlike YAML, JSON allows tabs between any tokens, and jq writes no "---" between objects.
                text = text.replace('\t', ' ').replaceAll("(\\}\\s*\n)\\{", "$1--- {");
                // Unescape slashes, which JSON may escape but the YAML parser rejects. An escaped backslash before a
                // slash is kept.
                text = text.replaceAll("(\\\\\\\\)|\\\\(/)", "$1$2");
            }
            return new YamlText(fileName, text);
        } catch (CharacterCodingException _) {
            throw new UsageException(fileName + ": a character is not UTF-8; save the file as UTF-8");
        }
    }

    /**
     * Returns an error for a 1-based line number. The message also points out the file's first invisible character, if
     * any, which may be the real cause.
     */
    UsageException errorAtLine(int line, String what) {
        var lines = text.lines().toList();
        var message = fileName + ":" + line + ": " + what;
        for (int i = 0; i < lines.size(); i++) {
            var found = INVISIBLE_CHARACTER.matcher(lines.get(i));
            if (found.find()) {
                int character = found.group(1).codePointAt(0);
                return new UsageException(
                        "%s. Line %d contains the invisible character U+%04X (%s); type the line again"
                                .formatted(message, i + 1, character, Character.getName(character)));
            }
        }
        return new UsageException(message);
    }
}
