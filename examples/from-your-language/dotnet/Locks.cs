using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Example;

/// <summary>Guarded work. It sends the fencing token with each write, and stops when it is cancelled.</summary>
public delegate Task Work(long fencingToken, CancellationToken cancellation);

/// <summary>Runs work under a lock, and cancels it before another process can hold that lock. Thread-safe.</summary>
public sealed partial class Locks(Sidecar sidecar, ILogger<Locks> log)
{
    /// <summary>The keys that each running work holds, with those of the work around it, by the work's token.</summary>
    readonly ConcurrentDictionary<CancellationToken, (string Name, string Key)[]> heldKeys = new();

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
                    if (token != lastToken && (await RunAsync(work, state, poll, events, stopping)).IsDone)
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

    /// <summary>Runs the work while this call holds a key. It waits up to a minute for a live holder.</summary>
    /// <param name="cancellation">Ends both the wait and the work. Inside other work, pass that work's token.</param>
    /// <exception cref="InvalidOperationException">The token belongs to work that already holds this key.</exception>
    /// <exception cref="TimeoutException">The key was not free in time, or was lost before the work had ended.</exception>
    public async Task WithKeyAsync(string name, string key, Work work, CancellationToken cancellation)
    {
        var subject = $"the key {JsonSerializer.Serialize(key)} of the lock {name}";
        var outerKeys = heldKeys.GetValueOrDefault(cancellation, []);
        if (outerKeys.Contains((name, key)))
        {
            throw new InvalidOperationException($"the caller already holds {subject}, and calls for one key cannot be nested");
        }
        var state = await AcquireAsync(name, key, cancellation);
        if (state?.LeaseId is not string lease)
        {
            var isHeldHere = heldKeys.Values.Any(keys => keys.Contains((name, key)));
            var hint = isHeldHere ? "; this process holds that key, so check whether the call is nested" : "";
            throw new TimeoutException($"{subject} was not acquired: {state?.Detail ?? "the sidecar is unavailable"}{hint}");
        }
        try
        {
            using var noEvents = new SemaphoreSlim(0);
            var renewal = new Request(HttpMethod.Post, $"v1/leases/{lease}/renew");
            var (isDone, ending) = await RunAsync(TrackedWorkAsync, state, renewal, noEvents, cancellation);
            if (!isDone)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new TimeoutException($"{subject} was lost before its work had ended: {ending ?? "not renewed"}");
            }
        }
        finally
        {
            await sidecar.SendAsync(new(HttpMethod.Delete, $"v1/leases/{lease}"), CancellationToken.None);
        }

        // The token is the evidence of nesting. An AsyncLocal would also reach tasks that the work only starts.
        async Task TrackedWorkAsync(long fencingToken, CancellationToken ofWork)
        {
            heldKeys[ofWork] = [.. outerKeys, (name, key)];
            try
            {
                await work(fencingToken, ofWork);
            }
            finally
            {
                heldKeys.TryRemove(ofWork, out _);
            }
        }
    }

    /// <returns>Null if the sidecar was unavailable for the whole wait.</returns>
    async Task<State?> AcquireAsync(string name, string key, CancellationToken cancellation)
    {
        // With the same id, a request whose response was lost gets the same lease.
        var body = new { keys = new[] { key }, wait = "60s", requestId = Guid.NewGuid().ToString("N") };
        // Taking over from a dead holder can take longer than the wait.
        var request = new Request(HttpMethod.Post, $"v1/locks/{name}/acquire", body, HasTimeout: false);
        var waited = Stopwatch.StartNew();
        State? state;
        while ((state = await sidecar.SendAsync(request, cancellation)) is null && waited.Elapsed < TimeSpan.FromMinutes(1))
        {
            await Task.Delay(Sidecar.RetryDelay, cancellation);
            request = request with { WaitedMs = waited.ElapsedMilliseconds };
        }
        return state;
    }

    /// <returns>Whether the work has ended before it was cancelled, and the sidecar's reason for ending the lease.</returns>
    async Task<(bool IsDone, string? Ending)> RunAsync(Work work, State first, Request renewal, SemaphoreSlim events, CancellationToken stopping)
    {
        var ending = first.Ending;
        if (first.FencingToken is not long token || first.TimeToWork(token) == TimeSpan.Zero)
        {
            return (false, ending);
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
        return (!lease.IsCancellationRequested, ending);

        // This goes on while the work stops, because a hand-over waits for that. Without a response, the deadline stays.
        async Task RenewAsync()
        {
            for (var state = (State?)first; ;)
            {
                await events.WaitAsync(state?.PollAfter ?? Sidecar.RetryDelay, ended.Token);
                if ((state = await sidecar.SendAsync(renewal, ended.Token)) is not null)
                {
                    ending = state.Ending ?? ending ?? state.Reason;
                    lease.CancelAfter(state.TimeToWork(token));
                }
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The work has failed after its cancellation")]
    static partial void LogFailureAfterCancellation(ILogger log, Exception failure);
}
