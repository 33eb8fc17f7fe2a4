import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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
 * classes, or {@code --case CLASS NAME}. Without any, it runs what Surefire and Failsafe would.
 */
public final class GlomersLauncher implements TestExecutionListener {
    private static final String TEST_CLASSES = "(.*[.$])?Test.*|.*(Tests?|TestCase|IT)(\\$.*)?";
    private static final Pattern INVOCATION = Pattern.compile("(.*\\))\\[(\\d+)]");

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
                request.selectors(DiscoverySelectors.selectClass(name));
            }
        }

        GlomersLauncher listener = new GlomersLauncher();
        launcher.execute(request.build(), listener);
        listener.output.print("\n1.." + listener.count + "\n");
        System.exit(listener.hasFailed || listener.count == 0 ? 1 : 0);
    }

    /** The invocations of a parameterized test are not discovered, so they are found by number. */
    private static List<DiscoverySelector> selectCase(Launcher launcher, String group, String name) {
        LauncherDiscoveryRequest request = LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(group))
                .build();
        TestPlan plan = launcher.discover(request);
        Matcher invocation = INVOCATION.matcher(name);

        List<DiscoverySelector> selectors = new ArrayList<>();
        for (TestIdentifier root : plan.getRoots()) {
            for (TestIdentifier test : plan.getDescendants(root)) {
                if (nameOf(test).equals(group + " › " + name)) {
                    selectors.add(DiscoverySelectors.selectUniqueId(test.getUniqueId()));
                } else if (invocation.matches() && nameOf(test).equals(group + " › " + invocation.group(1))) {
                    String segment = "/[test-template-invocation:#" + invocation.group(2) + "]";
                    selectors.add(DiscoverySelectors.selectUniqueId(test.getUniqueId() + segment));
                }
            }
        }
        return selectors;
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
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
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
