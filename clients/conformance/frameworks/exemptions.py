"""The samples that are no rows of the table: those that other tests run, and those that do no guarded work."""

from typing import NamedTuple


class Exemption(NamedTuple):
    path: str
    """A glob, in which `*` also matches a slash."""
    containing: str
    """A text of the sample. If it is empty, the entry covers all samples at this path."""
    reason: str


ONE_REQUEST = "It shows a request, and does no work."
UNIT_TEST = "It is a unit test on in-memory locks."
RESOURCE = "It is the resource's check of the token, and holds no lock."
WHEN_HELD = "Only a kubelet can run it: StopOnLossE2eTest"

TESTED_ELSEWHERE = [
    Exemption("clients/controller-runtime/README.md", "holdfastctrl.", "ControllerE2eTest, MigrationE2eTest"),
    Exemption("examples/migrate/*.go", "", "MigrationE2eTest"),
    Exemption("docs/run.md", "holdfast.dev/locks: nightly", f"{WHEN_HELD}, JobMutexE2eTest"),
    Exemption("docs/run.md", "helm.sh/hook", f"{WHEN_HELD}, HelmHookE2eTest"),
    Exemption("docs/scheduled-jobs.md", "kind: CronJob", "CronJobE2eTest"),
    Exemption("examples/job-mutex/*", "WhenHeld", f"{WHEN_HELD}, JobMutexE2eTest"),
    Exemption("examples/job-limit/jobs.yaml", "WhenHeld", f"{WHEN_HELD}, JobMutexE2eTest"),
    Exemption("examples/guarded-job/job.yaml", "", "ApplicationExamplesE2eTest, and the row supervisor-migration"),
    Exemption("examples/celery-beat/*", "", "CeleryBeatE2eTest, and the row supervisor-entrypoint"),
    Exemption("examples/spring-orders/*", "", "OrdersTest, SpringOrdersE2eTest"),
    Exemption("examples/nightly-report/*", "", "NightlyReportTest, NightlyReportE2eTest"),
    Exemption("examples/recipes/payment.py", "", "test_payment"),
    Exemption("docs/recipes.md", "lease.fence, lease.fencing_token]", "test_payment"),
    Exemption("docs/recipes.md", "INTO fence", "test_payment"),
    Exemption("docs/recipes.md", "CREATE TABLE fence", "test_payment"),
    Exemption("docs/recipes.md", 'client.key("customers"', "test_payment"),
    Exemption("clients/jdbc/README.md", "database.run(", "ReadmeSamplesTest"),
    Exemption("redlock/README.md", "import dev.holdfast.redlock", "ReadmeTest"),
    Exemption("redlock/README.md", "public class Book", "ReadmeTest"),
    # These tests have equivalent code, and do not read the README.
    Exemption("clients/shedlock/README.md", "LockProvider lockProvider(", "MigrationTest, OutageTest"),
    Exemption("clients/spring/README.md", "@LeaderOnly(", "LeaderOnlyTest, SpringOrdersE2eTest"),
    Exemption("clients/spring/README.md", "@Locked(", "LockedTest, OrdersTest, SpringOrdersE2eTest"),
    Exemption("clients/spring/README.md", "OnGrantedEvent", "TermEventPublisherTest"),
]

WITHOUT_GUARDED_WORK = [
    Exemption("README.md", "payments/held && echo", ONE_REQUEST),
    Exemption("README.md", "orders/acquire", ONE_REQUEST),
    Exemption("docs/http-api.md", "curl ", f"{ONE_REQUEST} HttpApiPageTest runs it."),
    Exemption("docs/first-steps.md", "curl ", f"{ONE_REQUEST} TutorialTest runs it."),
    Exemption("docs/leader.md", "/resign", f"{ONE_REQUEST} TrafficPageE2eTest runs it."),
    Exemption("docs/install.md", "./holdfast local --listen", ONE_REQUEST),
    Exemption("examples/*/README.md", "/resign", ONE_REQUEST),
    Exemption("examples/keyed-mutex/README.md", "./holdfast local", ONE_REQUEST),
    Exemption("examples/leader-election/README.md", "kubectl exec", ONE_REQUEST),
    Exemption("clients/node/README.md", "new InMemoryLocks()", UNIT_TEST),
    Exemption("clients/python/README.md", "with InMemoryLocks()", UNIT_TEST),
    Exemption("docs/fencing-tokens.md", " fence ", RESOURCE),
    Exemption("docs/redis-nodes.md", "UPDATE fence ", RESOURCE),
    Exemption("clients/jdbc/README.md", "CREATE TABLE fence", RESOURCE),
    Exemption("clients/jdbc/README.md", "FencedDataSource", RESOURCE),
    Exemption("clients/spring/README.md", "BeanPostProcessor fence()", RESOURCE),
    Exemption("examples/fencing/*", "", RESOURCE),
    Exemption("examples/leader-election/deployment.yaml", "", "It only reports the state. LeaderElectionE2eTest"),
    Exemption("examples/readiness-gate/deployment.yaml", "", "It only reports its name. ReadinessGateE2eTest"),
    Exemption("examples/*/deployment.yaml", 'echo "$HOSTNAME holds', "It prints its token. NodeSetExamplesE2eTest"),
    Exemption("examples/*", "Stands for your application", "It is a placeholder for the user's work."),
]

EXEMPTIONS = TESTED_ELSEWHERE + WITHOUT_GUARDED_WORK
