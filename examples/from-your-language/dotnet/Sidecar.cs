using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using Microsoft.Extensions.Logging;

namespace Example;

/// <param name="Token">The fencing token under which the worker still works.</param>
/// <param name="WaitedMs">The time since the call's first request. It keeps the call's place in a key's queue.</param>
sealed record Request(HttpMethod Method, string Path, object? Body = null, string? Worker = null, long? Token = null, long? WaitedMs = null, bool HasTimeout = true);

/// <summary>A response about a lock or a key.</summary>
sealed record State(string? Mode, long? FencingToken, long ValidForMs, long WaitedMs, long? PollAfterMs, bool HandingOver, string? LeaseId, string? Detail, string? Ending, string? Reason)
{
    /// <summary>A timestamp from before the request, so that a slow response cannot extend the deadline.</summary>
    public long SentAt { get; init; }

    /// <summary>The token of a key's lease, by that key.</summary>
    public Dictionary<string, long>? FencingTokens { get; init; }

    public TimeSpan PollAfter => TimeSpan.FromMilliseconds(PollAfterMs ?? Math.Max(ValidForMs / 3, 100));

    /// <summary>What is left for work under this token. The last tenth of the validity is for stopping.</summary>
    public TimeSpan TimeToWork(long token)
    {
        var left = TimeSpan.FromMilliseconds(WaitedMs + (ValidForMs * 0.9)) - Stopwatch.GetElapsedTime(SentAt);
        return FencingToken == token && !HandingOver && left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }
}

/// <summary>The HTTP API of this pod's sidecar. Thread-safe.</summary>
public sealed partial class Sidecar(ILogger<Sidecar> log) : IDisposable
{
    internal static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);
    static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri(Environment.GetEnvironmentVariable("HOLDFAST_URL") ?? "http://127.0.0.1:4040"),
        Timeout = Timeout.InfiniteTimeSpan,
    };

    int isUnavailable;

    /// <returns>Null if the sidecar is unavailable, as during its restart.</returns>
    /// <exception cref="InvalidOperationException">The request is wrong, as for a lock that the pod does not name.</exception>
    internal async Task<State?> SendAsync(Request request, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(request.HasTimeout ? RequestTimeout : Timeout.InfiniteTimeSpan);
        var sentAt = Stopwatch.GetTimestamp();
        try
        {
            using var message = ToMessage(request);
            using var response = await http.SendAsync(message, timeout.Token);
            var status = response.StatusCode;
            var state = status == HttpStatusCode.NoContent ? null : await response.Content.ReadFromJsonAsync<State>(timeout.Token);
            if (status is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
            {
                throw new HttpRequestException(state?.Detail);
            }
            if (!response.IsSuccessStatusCode && status is not (HttpStatusCode.Conflict or HttpStatusCode.Gone))
            {
                throw new InvalidOperationException(state?.Detail);
            }
            isUnavailable = 0;
            return state is null ? null : state with { SentAt = sentAt, FencingToken = state.FencingTokens?.Values.Single() ?? state.FencingToken };
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            if (Interlocked.Exchange(ref isUnavailable, 1) == 0)
            {
                LogUnavailable(log, e.Message);
            }
            return null;
        }
    }

    /// <summary>Keeps a worker's dedicated connection open until it is cancelled, and reports each event.</summary>
    internal async Task FollowAsync(string path, string worker, Action onEvent, CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                using var message = ToMessage(new(HttpMethod.Get, path, Worker: worker));
                using var response = await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, cancellation);
                using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancellation));
                while (await lines.ReadLineAsync(cancellation) is string line)
                {
                    if (line.StartsWith("data:", StringComparison.Ordinal))
                    {
                        onEvent();
                    }
                }
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                // The polls report what is wrong.
            }
            await Task.Delay(RetryDelay, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    static HttpRequestMessage ToMessage(Request request)
    {
        var message = new HttpRequestMessage(request.Method, request.Path);
        if (request.Body is not null)
        {
            message.Content = JsonContent.Create(request.Body);
        }
        if (request.Worker is not null)
        {
            message.Headers.Add("Holdfast-Worker", request.Worker);
        }
        if (request.Token is long token)
        {
            message.Headers.Add("Holdfast-Tokens", token.ToString(CultureInfo.InvariantCulture));
        }
        if (request.WaitedMs is long waitedMs)
        {
            message.Headers.Add("Holdfast-Waited-Ms", waitedMs.ToString(CultureInfo.InvariantCulture));
        }
        return message;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Waiting for the sidecar: {Reason}")]
    static partial void LogUnavailable(ILogger log, string reason);

    public void Dispose() => http.Dispose();
}
