using Microsoft.Extensions.Hosting;

namespace Example;

/// <summary>Runs in every pod, and works in only one process of them all.</summary>
sealed class Reports(Locks locks) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        locks.LeadAsync("reports", async (fencingToken, cancellation) =>
        {
            while (true)
            {
                Console.WriteLine($"report with token {fencingToken}");
                await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
            }
        }, stoppingToken);
}
