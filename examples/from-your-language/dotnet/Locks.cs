using Microsoft.Extensions.Logging;

namespace Example;

/// <summary>Guarded work. It sends the fencing token with each write, and stops when it is cancelled.</summary>
public delegate Task Work(long fencingToken, CancellationToken cancellation);

/// <summary>Runs work under a lock, and cancels it before another process can hold that lock. Thread-safe.</summary>
public sealed partial class Locks(Sidecar sidecar, ILogger<Locks> log)
{
    /// <summary>Runs the work whenever this call leads. Ends if the work returns or fails while it leads.</summary>
    public async Task LeadAsync(string name, Work work, CancellationToken stopping)
    {
        var path = $"v1/locks/{name}";
        var worker = Guid.NewGuid().ToString("N");
        using var events = new SemaphoreSlim(0);
        // The sidecar takes the end of this connection as proof that the work has ended, so stopping must not close it.
        using var connection = new CancellationTokenSource();
        var following = sidecar.FollowAsync($"{path}/events", worker, () => events.Release(), connection.Token);
        try
        {
            for (long lastToken = 0; ;)
            {
                var state = await sidecar.SendAsync(new(HttpMethod.Get, path, Worker: worker), stopping);
                if (state is not null && state.Mode != "Leader")
                {
                    throw new InvalidOperationException($"{name} has the mode {state.Mode}; use a lock of mode Leader");
                }
                if (state?.FencingToken is not long token)
                {
                    await events.WaitAsync(state?.PollAfter ?? Sidecar.RetryDelay, stopping);
                    continue;
                }
                try
                {
                    // The resignation of an earlier attempt may still arrive, so each token gets only one.
                    var poll = new Request(HttpMethod.Get, path, Worker: worker, Token: token);
                    if (token != lastToken && await RunAsync(work, state, poll, events, stopping))
                    {
                        return;
                    }
                }
                finally
                {
                    lastToken = token;
                    var resignation = new Request(HttpMethod.Post, $"{path}/resign", new { fencingToken = token }, worker);
                    await sidecar.SendAsync(resignation, CancellationToken.None);
                }
                await Task.Delay(Sidecar.RetryDelay, stopping);
            }
        }
        finally
        {
            await connection.CancelAsync();
            await following;
        }
    }

    /// <summary>Runs the work while this call holds a key, for which it waits up to a minute.</summary>
    /// <exception cref="TimeoutException">The key was not free in time, or was lost before the work had ended.</exception>
    public async Task WithKeyAsync(string name, string key, Work work, CancellationToken stopping)
    {
        // With the same id, a request whose response was lost gets the same lease.
        var body = new { wait = "60s", requestId = Guid.NewGuid().ToString("N") };
        var path = $"v1/locks/{name}/keys/{Uri.EscapeDataString(key)}/acquire";
        var acquisition = new Request(HttpMethod.Post, path, body, Wait: TimeSpan.FromMinutes(1));
        var giveUpAt = Environment.TickCount64 + acquisition.Wait.TotalMilliseconds;
        State? state;
        while ((state = await sidecar.SendAsync(acquisition, stopping)) is null && Environment.TickCount64 < giveUpAt)
        {
            await Task.Delay(Sidecar.RetryDelay, stopping);
        }
        if (state?.LeaseId is not string lease)
        {
            throw new TimeoutException($"{name}/{key} was not acquired: {state?.Detail ?? "the sidecar is unavailable"}");
        }
        try
        {
            using var noEvents = new SemaphoreSlim(0);
            if (!await RunAsync(work, state, new(HttpMethod.Post, $"v1/leases/{lease}/renew"), noEvents, stopping))
            {
                stopping.ThrowIfCancellationRequested();
                throw new TimeoutException($"{name}/{key} was lost before its work had ended");
            }
        }
        finally
        {
            await sidecar.SendAsync(new(HttpMethod.Delete, $"v1/leases/{lease}"), CancellationToken.None);
        }
    }

    /// <returns>Whether the work has ended before it was cancelled.</returns>
    async Task<bool> RunAsync(Work work, State first, Request renewal, SemaphoreSlim events, CancellationToken stopping)
    {
        if (first.FencingToken is not long token || first.TimeToWork(token) == TimeSpan.Zero)
        {
            return false;
        }
        using var lease = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        lease.CancelAfter(first.TimeToWork(token));
        using var ended = new CancellationTokenSource();
        var renewing = RenewAsync();
        try
        {
            await Task.Run(() => work(token, lease.Token), lease.Token);
        }
        catch (Exception e) when (lease.IsCancellationRequested)
        {
            // Many libraries wrap a cancellation in an exception of their own.
            if (e is not OperationCanceledException)
            {
                LogFailureAfterCancellation(log, e);
            }
        }
        finally
        {
            await ended.CancelAsync();
            await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        return !lease.IsCancellationRequested;

        // This goes on while the work stops, because a hand-over waits for that. Without a response, the deadline stays.
        async Task RenewAsync()
        {
            for (var state = (State?)first; ;)
            {
                await events.WaitAsync(state?.PollAfter ?? Sidecar.RetryDelay, ended.Token);
                if ((state = await sidecar.SendAsync(renewal, ended.Token)) is not null)
                {
                    lease.CancelAfter(state.TimeToWork(token));
                }
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The work has failed after its cancellation")]
    static partial void LogFailureAfterCancellation(ILogger log, Exception failure);
}
