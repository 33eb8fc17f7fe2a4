import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.ClassNameFilter;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs JUnit's tests without Maven, and prints TAP as the cases end. The arguments are the names of
 * classes or {@code CLASS#METHOD}, or else {@code --case CLASS NAME}. Without any, it runs what
 * Surefire and Failsafe would.
 */
public final class GlomersLauncher implements TestExecutionListener {
    private static final String TEST_CLASSES = "(.*[.$])?Test.*|.*(Tests?|TestCase|IT)(\\$.*)?";
    private static final Pattern INVOCATION = Pattern.compile("(.*\\))\\[([\\d\\[\\]]+)]");
    /** The annotations of JUnit Pioneer and of Rerunner, which report a failed attempt as aborted. */
    private static final Pattern RETRYING = Pattern.compile("RetryingTest|(Parameterized)?RepeatedIfExceptionsTest");

    private final PrintStream output;
    private int count;
    private boolean hasFailed;

    private GlomersLauncher() throws IOException {
        output = new PrintStream(new FileOutputStream(FileDescriptor.out), true, "UTF-8");
    }

    public static void main(String[] arguments) throws IOException {
        Launcher launcher = LauncherFactory.create();
        LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request()
                .configurationParameter("junit.jupiter.execution.parallel.enabled", "false");
        if (arguments.length == 0) {
            request.selectors(DiscoverySelectors.selectClasspathRoots(
                    Collections.singleton(Paths.get("target/test-classes"))));
            request.filters(ClassNameFilter.includeClassNamePatterns(TEST_CLASSES));
        } else if (arguments[0].equals("--case")) {
            request.selectors(selectCase(launcher, arguments[1], arguments[2]));
        } else {
            for (String name : arguments) {
                request.selectors(selectItem(launcher, name));
            }
        }

        GlomersLauncher listener = new GlomersLauncher();
        launcher.execute(request.build(), listener);
        listener.output.print("\n1.." + listener.count + "\n");
        System.exit(listener.hasFailed || listener.count == 0 ? 1 : 0);
    }

    /** Exits if the item names a method that is not a test. */
    private static List<DiscoverySelector> selectItem(Launcher launcher, String item) {
        String[] parts = item.split("#", 2);
        if (parts.length == 1) {
            return Collections.singletonList(DiscoverySelectors.selectClass(item));
        }
        List<DiscoverySelector> selectors = selectCase(launcher, parts[0], parts[1]);
        if (selectors.isEmpty()) {
            System.err.println("Error: `tests` has \"" + item + "\", but there is no such case");
            System.exit(1);
        }
        return selectors;
    }

    /** The name is that of a method, or the one under which a case is reported. */
    private static List<DiscoverySelector> selectCase(Launcher launcher, String group, String name) {
        LauncherDiscoveryRequest request = LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(group))
                .build();
        TestPlan plan = launcher.discover(request);
        Matcher invocation = INVOCATION.matcher(name);

        List<DiscoverySelector> selectors = new ArrayList<>();
        for (TestIdentifier root : plan.getRoots()) {
            for (TestIdentifier test : plan.getDescendants(root)) {
                // A method's name is followed by its parameters, or by a number in JUnit 4.
                if (nameOf(test).matches(Pattern.quote(group + " › " + name) + "([(\\[].*)?")) {
                    selectors.add(DiscoverySelectors.selectUniqueId(test.getUniqueId()));
                } else if (invocation.matches() && nameOf(test).equals(group + " › " + invocation.group(1))) {
                    String[] numbers = invocation.group(2).split("]\\[");
                    selectors.add(DiscoverySelectors.selectUniqueId(idOfInvocation(test.getUniqueId(), numbers)));
                }
            }
        }
        return selectors;
    }

    /** The cases of a template or a factory are not discovered, so they are found by number. */
    private static String idOfInvocation(String method, String[] numbers) {
        boolean isFactory = method.contains("/[test-factory:");
        StringBuilder id = new StringBuilder(method);
        for (int level = 0; level < numbers.length; level++) {
            String dynamic = level == numbers.length - 1 ? "dynamic-test" : "dynamic-container";
            id.append("/[").append(isFactory ? dynamic : "test-template-invocation");
            id.append(":#").append(numbers[level]).append(']');
        }
        return id.toString();
    }

    private static String nameOf(TestIdentifier test) {
        Object source = test.getSource().orElse(null);
        if (source instanceof MethodSource) {
            return ((MethodSource) source).getClassName() + " › " + test.getLegacyReportingName();
        }
        if (source instanceof ClassSource && test.isContainer()) {
            return ((ClassSource) source).getClassName();
        }
        return test.getLegacyReportingName();
    }

    private static String titleOf(TestIdentifier test) {
        return nameOf(test).replaceAll("[\\\\#]", "\\\\$0").replace('\n', ' ');
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        if (test.isTest()) {
            output.print("\n# Subtest: " + titleOf(test) + "\n");
        }
    }

    /** A class counts as a case only if it fails by itself, as in {@code @BeforeAll}. */
    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult reported) {
        TestExecutionResult result = withoutRetry(test, reported);
        boolean isFailure = result.getStatus() == TestExecutionResult.Status.FAILED;
        if (!test.isTest() && !isFailure) {
            return;
        }
        count++;
        hasFailed |= isFailure;

        StringBuilder text = new StringBuilder(isFailure ? "\nnot ok " : "\nok ");
        text.append(count).append(" - ").append(titleOf(test));
        if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
            text.append(" # SKIP");
        }
        if (isFailure) {
            text.append("\n  ---\n  stack: |-");
            result.getThrowable().ifPresent(error -> addStack(error, text));
            text.append("\n  message: |-");
            result.getThrowable().ifPresent(error -> describe(error, text));
            text.append("\n  ...");
        }
        output.print(text.append('\n'));
    }

    /** A launcher can't prevent the next attempt, but it can report the failed one. */
    private static TestExecutionResult withoutRetry(TestIdentifier test, TestExecutionResult result) {
        Object source = test.getSource().orElse(null);
        Throwable cause = result.getThrowable().map(Throwable::getCause).orElse(null);
        if (result.getStatus() != TestExecutionResult.Status.ABORTED || cause == null
                || !(source instanceof MethodSource) || !isRetried((MethodSource) source)) {
            return result;
        }
        return TestExecutionResult.failed(cause);
    }

    private static boolean isRetried(MethodSource source) {
        Class<?> type = DiscoverySelectors.selectClass(source.getClassName()).getJavaClass();
        Predicate<Method> isSource = method -> method.getName().equals(source.getMethodName());
        return ReflectionSupport.findMethods(type, isSource, HierarchyTraversalMode.TOP_DOWN).stream()
                .flatMap(method -> Arrays.stream(method.getAnnotations()))
                .anyMatch(annotation -> RETRYING.matcher(annotation.annotationType().getSimpleName()).matches());
    }

    /** Adds the calls that have led to an error, beginning with those of its root cause. */
    private static void addStack(Throwable error, StringBuilder text) {
        List<Throwable> chain = withCauses(error);
        Collections.reverse(chain);
        for (Throwable each : chain) {
            for (StackTraceElement call : each.getStackTrace()) {
                text.append("\n    ").append(call);
            }
        }
    }

    private static List<Throwable> withCauses(Throwable error) {
        List<Throwable> chain = new ArrayList<>();
        for (Throwable cause = error; cause != null && !chain.contains(cause); cause = cause.getCause()) {
            chain.add(cause);
        }
        return chain;
    }

    /** Adds an error with its causes, and with the failures of later hooks. */
    private static void describe(Throwable error, StringBuilder text) {
        List<Throwable> chain = withCauses(error);
        Collections.addAll(chain, error.getSuppressed());
        for (Throwable each : chain) {
            text.append(("\n" + each).replace("\n", "\n    "));
        }
    }
}
