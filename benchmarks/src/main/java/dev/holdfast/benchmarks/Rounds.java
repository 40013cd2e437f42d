package dev.holdfast.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Runs a benchmark in interleaved rounds (A B C A B C), so that drift in the host's performance affects all contestants
 * alike. The first rounds are an unmeasured warm-up.
 */
record Rounds(int warmUps, int measured) {
    interface SessionFactory<S> {
        S open(Contestant contestant) throws Exception;
    }

    interface Round<S, R> {
        R run(S session) throws Exception;
    }

    /** The results of the measured rounds of one contestant. */
    record Result<R>(Contestant contestant, List<R> rounds) {
        static <R> Optional<Result<R>> of(Contestant contestant, List<Result<R>> results) {
            return results.stream()
                    .filter(result -> result.contestant.equals(contestant))
                    .findFirst();
        }

        /** See {@link #ratioTo}. Empty unless both contestants have run. */
        static <R> Optional<Double> ratio(
                Contestant ours, Contestant peer, List<Result<R>> results, ToDoubleFunction<R> figure) {
            return of(ours, results).flatMap(own -> of(peer, results).map(other -> own.ratioTo(other, figure)));
        }

        <T> Result<T> map(Function<R, T> part) {
            return new Result<>(contestant, rounds.stream().map(part).toList());
        }

        /**
         * The ratio of this contestant's figure to the other's. It is the median of the ratios of each round, because
         * the machine was in about the same state in neighbouring rounds.
         */
        double ratioTo(Result<R> other, ToDoubleFunction<R> figure) {
            var ratios = IntStream.range(0, rounds.size())
                    .mapToDouble(i -> figure.applyAsDouble(rounds.get(i)) / figure.applyAsDouble(other.rounds.get(i)))
                    .sorted()
                    .toArray();
            return (ratios[(ratios.length - 1) / 2] + ratios[ratios.length / 2]) / 2;
        }
    }

    /** A ratio as a cell of the report. */
    static String formatRatio(Optional<Double> ratio) {
        return ratio.map(known -> String.format(Locale.ROOT, "%.2f ×", known)).orElse("");
    }

    <S extends AutoCloseable, R> List<Result<R>> alternate(
            List<Contestant> contestants, SessionFactory<S> sessionFactory, Round<S, R> round) throws Exception {
        var sessions = new ArrayList<S>();
        var results = new ArrayList<Result<R>>();
        try {
            for (var contestant : contestants) {
                sessions.add(sessionFactory.open(contestant));
                results.add(new Result<>(contestant, new ArrayList<>()));
            }
            for (var turn = -warmUps; turn < measured; turn++) {
                for (var i = 0; i < sessions.size(); i++) {
                    var result = round.run(sessions.get(i));
                    if (turn >= 0) {
                        results.get(i).rounds().add(result);
                    }
                }
            }
            return results;
        } finally {
            for (var session : sessions) {
                session.close();
            }
        }
    }
}
