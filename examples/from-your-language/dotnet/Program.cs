// Works whenever this process leads: dotnet run
// Works on one order, as the only process in all pods: dotnet run ORDER
using System.Runtime.InteropServices;
using Example;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

var builder = Host.CreateApplicationBuilder();
builder.Logging.AddConsole(options => options.LogToStandardErrorThreshold = LogLevel.Trace);
builder.Services.AddSingleton<Sidecar>();
builder.Services.AddSingleton<Locks>();
builder.Services.AddHostedService<Reports>();
using var host = builder.Build();

if (args is [var order])
{
    await host.Services.GetRequiredService<Locks>().WithKeyAsync("orders", order, async (fencingToken, cancellation) =>
    {
        // The work finishes during a shutdown.
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => signal.Cancel = true);
        Console.WriteLine($"orders/{order} with token {fencingToken}");
        await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
    }, CancellationToken.None);
}
else
{
    await host.RunAsync();
}
