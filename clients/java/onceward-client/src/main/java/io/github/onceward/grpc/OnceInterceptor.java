package io.github.onceward.grpc;

import io.github.onceward.Onceward;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/**
 * Runs the handler once for each key of the given methods, and gives later calls its answer. Other
 * calls pass. After {@code UNAUTHENTICATED}, {@code ABORTED} and {@code RESOURCE_EXHAUSTED} the
 * next call runs the handler, so answer so only if nothing has happened.
 */
public final class OnceInterceptor implements ServerInterceptor {
  private final Onceward client;
  private final Function<Metadata, String> scope;
  private final Map<String, GuardedMethod<?>> methods;

  private OnceInterceptor(Builder builder) {
    client = builder.client;
    scope = builder.scope;
    methods = Map.copyOf(builder.methods);
  }

  /**
   * Builds an interceptor.
   *
   * @param scope says whose keys they are, such as the id of the user or the tenant, by the headers
   *     of the call or by {@link io.grpc.Context#current}: without it one customer would read the
   *     answer of another
   */
  public static Builder builder(Onceward client, Function<Metadata, String> scope) {
    return new Builder(client, scope);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <Q, A> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
    GuardedMethod<Q> method =
        (GuardedMethod<Q>) methods.get(call.getMethodDescriptor().getFullMethodName());
    if (method == null) {
      return next.startCall(call, headers);
    }
    call.request(2); // One message, and the end of them.
    return new GuardedCall<>(
        client, method, scope, new GuardedCall.Incoming<>(call, headers, next));
  }

  /** Says which methods are guarded, and how. */
  public static final class Builder {
    private final Onceward client;
    private final Function<Metadata, String> scope;
    private final Map<String, GuardedMethod<?>> methods = new HashMap<>();

    private Builder(Onceward client, Function<Metadata, String> scope) {
      this.client = Objects.requireNonNull(client);
      this.scope = Objects.requireNonNull(scope);
    }

    /** Guards a method by the key that is found in its requests. */
    public <Q> Builder method(MethodDescriptor<Q, ?> method, Function<Q, String> key) {
      return method(method, new GuardedMethod<>(key));
    }

    /** The same with more to say, such as what counts of a request. */
    public <Q> Builder method(MethodDescriptor<Q, ?> method, GuardedMethod<Q> guarded) {
      if (method.getType() != MethodDescriptor.MethodType.UNARY) {
        throw new IllegalArgumentException(
            method.getFullMethodName() + " is streaming: only unary methods are supported");
      }
      methods.put(method.getFullMethodName(), guarded);
      return this;
    }

    public OnceInterceptor build() {
      return new OnceInterceptor(this);
    }
  }
}
