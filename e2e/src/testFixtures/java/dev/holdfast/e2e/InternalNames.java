package dev.holdfast.e2e;

import com.sun.source.doctree.DocCommentTree;
import com.sun.source.doctree.DocTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.DocTrees;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import javax.tools.JavaCompiler;
import javax.tools.ToolProvider;

/** The engine's types and members whose Javadoc has the tag {@code @hidden}. Class files lack the tag, so this reads the sources. */
final class InternalNames {

    /** Binary names. The members of such a type are internal too, but the Javadoc shows each nested type that lacks the tag. */
    private final Set<String> types = new HashSet<>();

    /** Each is the binary name of a type, a space, and a {@link #signature}. */
    private final Set<String> members = new HashSet<>();

    /** @param root of a source tree */
    InternalNames(Path root) {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (var files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            var sources = files.getJavaFileObjectsFromPaths(
                    Project.files(root.resolve("redlock/src/main/java"), "[A-Z]\\w*\\.java"));
            JavacTask task = (JavacTask) compiler.getTask(null, files, null, null, null, sources);
            DocTrees comments = DocTrees.instance(task);
            for (CompilationUnitTree unit : task.parse()) {
                for (Tree declaration : unit.getTypeDecls()) {
                    if (declaration instanceof ClassTree type) {
                        String name = unit.getPackageName() + "." + type.getSimpleName();
                        read(comments, new TreePath(new TreePath(unit), type), name);
                    }
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void read(DocTrees comments, TreePath path, String name) {
        ClassTree type = (ClassTree) path.getLeaf();
        if (isHidden(comments, path)) {
            types.add(name);
        }
        for (Tree member : type.getMembers()) {
            TreePath inner = new TreePath(path, member);
            if (member instanceof ClassTree nested) {
                read(comments, inner, name + "$" + nested.getSimpleName());
            } else if (member instanceof VariableTree field && isHidden(comments, inner)) {
                members.add(name + " " + field.getName());
            } else if (member instanceof MethodTree method && isHidden(comments, inner)) {
                String parameters = method.getParameters().stream()
                        .map(parameter -> parameter.getType().toString())
                        .collect(Collectors.joining(",", "(", ")"));
                boolean isConstructor = method.getName().contentEquals("<init>");
                members.add(name + " " + signature((isConstructor ? name : method.getName()) + parameters));
            }
        }
    }

    private static boolean isHidden(DocTrees comments, TreePath path) {
        DocCommentTree comment = comments.getDocCommentTree(path);
        return comment != null && comment.getBlockTags().stream().anyMatch(tag -> tag.getKind() == DocTree.Kind.HIDDEN);
    }

    /** @param name a line of {@link PublicNames} */
    boolean contains(String name) {
        List<String> words = List.of(name.split(" ", 3));
        if (!words.getFirst().equals("java")) {
            return false;
        }
        String type = words.get(1);
        return types.contains(type) || (words.size() == 3 && members.contains(type + " " + signature(words.get(2))));
    }

    /** Reduces a declaration of the sources or of javap to its name and the simple names of its parameters' types. */
    private static String signature(String declaration) {
        return declaration
                .replaceAll("( = | throws |;).*", "")
                .replace("...", "[]")
                .replaceAll("@[\\w.]+ ", "")
                .transform(InternalNames::withoutTypeArguments)
                .replaceAll("\\w+[.$]", "")
                .replace(", ", ",")
                .replaceAll(".* ", "");
    }

    private static String withoutTypeArguments(String text) {
        String shorter = text.replaceAll("<[^<>]*>", "");
        return shorter.equals(text) ? text : withoutTypeArguments(shorter);
    }
}
