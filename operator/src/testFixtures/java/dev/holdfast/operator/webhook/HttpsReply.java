package dev.holdfast.operator.webhook;

public record HttpsReply(int status, String body) {}
