"""The programs of examples/from-your-language. Each does a step of work before it prints its line."""

from harness import LEADER, MUTEX, Command, Trial, Workers, edit, source

FOLDER = "examples/from-your-language"

CSHARP_STEP = """
static class Step
{
    static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public static Task Run(string name, long token, CancellationToken cancellation) =>
        Http.GetStringAsync($"{Environment.GetEnvironmentVariable("WORK_URL")}/{name}?token={token}", cancellation);
}
"""

# Program.cs runs this for the argument "nesting". The lock "pool" has several holders.
CSHARP_NESTING = """
var locks = host.Services.GetRequiredService<Locks>();
Work nothing = (_, _) => Task.CompletedTask;
foreach (var name in new[] { "orders", "pool" })
{
    var later = Task.CompletedTask;
    await locks.WithKeyAsync(name, "a +\\n", async (_, outer) =>
    {
        await locks.WithKeyAsync(name, "b", async (_, inner) =>
        {
            foreach (var token in new[] { outer, inner })
            {
                try { await locks.WithKeyAsync(name, "a +\\n", nothing, token); }
                catch (InvalidOperationException e) { Console.WriteLine(e.Message); }
            }
        }, outer);
        later = locks.WithKeyAsync(name, "a +\\n", nothing, CancellationToken.None);
    }, CancellationToken.None);
    await later;
}
"""


class KeyedInCSharp(Command):
    def failing(self, trial: Trial) -> None:
        super().failing(trial)
        nesting = trial.start(0, "dotnet Example.dll nesting")
        assert nesting.wait() == 0, "a call that the work had only started was refused"
        assert [line.endswith("cannot be nested") for line in nesting.log().splitlines()] == [True] * 4


def with_step(file: str, output: str, step: str) -> str:
    return edit(source(f"{FOLDER}/{file}"), output, step + output)


def python(file: str) -> dict[str, str]:
    return {file: "import work\n" + with_step(file, "print(", "work.step(lease.fence, lease.fencing_token); ")}


def node(file: str, name: str) -> dict[str, str]:
    program = with_step(file, "console.log(", f"await step({name}, fencingToken, signal);\n")
    return {file: program + 'import { step } from "./work.mjs";\n'}


def go(file: str) -> dict[str, str]:
    step = "if err := step(ctx, lease.Fence(), lease.FencingToken()); err != nil { return err }\n"
    return {file: edit(with_step(file, "fmt.Println(", step), "//go:build ignore", "")}


def java(file: str) -> dict[str, str]:
    return {file: with_step(file, "System.out.", "Work.step(lease.fence(), lease.fencingToken());\n")}


def csharp() -> dict[str, str]:
    files = {name: source(f"{FOLDER}/dotnet/{name}") for name in ("Example.csproj", "Locks.cs", "Sidecar.cs")}
    step = 'await Step.Run("csharp", fencingToken, cancellation);'
    files |= {name: with_step(f"dotnet/{name}", "Console.WriteLine(", step) for name in ("Program.cs", "Reports.cs")}
    nesting = f'if (args is ["nesting"]) {{ {CSHARP_NESTING} }} else if (args is'
    files["Program.cs"] = edit(files["Program.cs"], "if (args is", nesting)
    return files | {"Step.cs": CSHARP_STEP}


def worker(language: str, files: dict[str, str], command: str) -> Workers:
    return Workers(name=f"worker-{language}", files=files, command=command, locks={"reports": LEADER})


def keyed(language: str, files: dict[str, str], command: str) -> Command:
    return Command(name=f"keyed-{language}", files=files, command=f"{command} order-7", locks={"orders": MUTEX})


ROWS = [
    worker("python", python("worker.py"), "python worker.py"),
    worker("node", node("worker.mjs", '"reports"'), "node worker.mjs"),
    worker("go", go("worker.go"), "./app"),
    worker("java", java("Worker.java"), "java Worker"),
    Workers(
        name="worker-csharp",
        files=csharp(),
        command="dotnet Example.dll",
        locks={"reports": LEADER},
        names=["csharp"],
    ),
    Workers(
        name="worker-shell",
        files={"worker.sh": source(f"{FOLDER}/worker.sh")},
        command="env RESOURCE_URL=$WORK_URL/reports ./worker.sh",
        locks={"reports": LEADER},
        failure_message="error: 500",
        limits_step=True,
        sends_worker_id=False,
    ),
    keyed("python", python("keyed.py"), "python keyed.py"),
    keyed("node", node("keyed.mjs", "fence"), "node keyed.mjs"),
    keyed("go", go("keyed.go"), "./app"),
    keyed("java", java("Keyed.java"), "java Keyed"),
    KeyedInCSharp(
        name="keyed-csharp",
        files=csharp(),
        command="dotnet Example.dll order-7",
        locks={"orders": MUTEX, "pool": {**MUTEX, "holders": 3}},
        finishes_step=True,
    ),
]
