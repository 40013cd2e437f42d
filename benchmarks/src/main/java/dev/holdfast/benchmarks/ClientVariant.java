package dev.holdfast.benchmarks;

/**
 * What a contestant of the benchmark {@code clients} calls, and through what. A contestant in another process gets the
 * name of its variant as the first argument.
 */
enum ClientVariant {
    CLIENT(CallKind.ONE_KEY),
    BARE_HTTP(CallKind.ONE_KEY),
    LIBRARY(CallKind.ONE_KEY),
    AUTO_PIPELINED(CallKind.ONE_KEY),
    CLIENT_KEYS(CallKind.KEYS),
    LIBRARY_KEYS(CallKind.KEYS),
    CLIENT_ONCE(CallKind.ONCE),
    CLIENT_LAST_SLOT(CallKind.LAST_SLOT),
    LIBRARY_LAST_SLOT(CallKind.LAST_SLOT),
    CLIENT_REFUSAL(CallKind.REFUSAL),
    LIBRARY_REFUSAL(CallKind.REFUSAL);

    enum CallKind {
        ONE_KEY("one key"),
        KEYS("4 keys"),
        ONCE("`once`"),
        LAST_SLOT("the last of 50 slots"),
        REFUSAL("a refusal at 50 holders");

        final String title;

        CallKind(String title) {
            this.title = title;
        }

        /** If not, all callers would compete for one key, so the benchmark times only one caller. */
        boolean hasKeyPerCaller() {
            return this != LAST_SLOT && this != REFUSAL;
        }
    }

    final CallKind call;

    ClientVariant(CallKind call) {
        this.call = call;
    }

    /** The variant that makes the same call through Holdfast's client. */
    ClientVariant withClient() {
        return switch (call) {
            case ONE_KEY -> CLIENT;
            case KEYS -> CLIENT_KEYS;
            case ONCE -> CLIENT_ONCE;
            case LAST_SLOT -> CLIENT_LAST_SLOT;
            case REFUSAL -> CLIENT_REFUSAL;
        };
    }
}
