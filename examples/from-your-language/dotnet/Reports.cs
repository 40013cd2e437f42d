using Microsoft.Extensions.Hosting;

namespace Example;

/// <summary>Runs in every pod, and works in only one process of them all.</summary>
sealed class Reports(Locks locks) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await locks.LeadAsync("reports", WriteReportsAsync, stoppingToken);
        }
        catch when (!stoppingToken.IsCancellationRequested)
        {
            Environment.ExitCode = 1; // The host logs the error and stops, but would exit with 0.
            throw;
        }
    }

    static async Task WriteReportsAsync(long fencingToken, CancellationToken cancellation)
    {
        while (true)
        {
            Console.WriteLine($"report with token {fencingToken}");
            await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
        }
    }
}
