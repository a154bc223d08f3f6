package io.github.onceward;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonPrimitive;
import com.google.gson.JsonSerializationContext;
import com.google.gson.JsonSerializer;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.math.BigInteger;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.util.Date;
import java.util.function.Function;

/** What results are written with unless the builder of the client is told otherwise. */
final class GsonCodec implements JsonCodec {
  private static final DateTimeFormatter MILLISECONDS =
      new DateTimeFormatterBuilder().appendInstant(3).toFormatter();

  /** Writes a Date in the local time zone and without milliseconds, as earlier releases did. */
  static final GsonCodec LOCAL_DATES =
      new GsonCodec(
          new GsonBuilder()
              .disableHtmlEscaping()
              .serializeNulls()
              .registerTypeAdapterFactory(new Times())
              .create());

  /** {@link #LOCAL_DATES} as it wrote before Java 20, with an ordinary space before AM and PM. */
  static final GsonCodec LOCAL_DATES_OF_JAVA_17 =
      new GsonCodec(
          LOCAL_DATES
              .gson
              .newBuilder()
              .registerTypeAdapter(Date.class, (JsonSerializer<Date>) GsonCodec::withOrdinarySpace)
              .registerTypeAdapter(
                  Timestamp.class, (JsonSerializer<Date>) GsonCodec::withOrdinarySpace)
              .create());

  /** For fingerprints, which are the same in every language and so contain no class names. */
  static final GsonCodec UNTAGGED =
      new GsonCodec(
          LOCAL_DATES
              .gson
              .newBuilder()
              .registerTypeAdapter(Date.class, new Dates<>(Date.class, Date::from).nullSafe())
              .registerTypeAdapter(
                  Timestamp.class, new Dates<>(Timestamp.class, Timestamp::from).nullSafe())
              .setObjectToNumberStrategy(GsonCodec::readNumber)
              .create());

  private final Gson gson;

  GsonCodec() {
    this(UNTAGGED.gson.newBuilder().registerTypeAdapterFactory(new SealedTypes()).create());
  }

  GsonCodec(Gson gson) {
    this.gson = gson;
  }

  private static JsonPrimitive withOrdinarySpace(
      Date date, Type type, JsonSerializationContext context) {
    String text = LOCAL_DATES.gson.toJsonTree(date, type).getAsString();
    return new JsonPrimitive(text.replace('\u202f', ' '));
  }

  /** Where no type is declared, a whole number keeps all of its digits. */
  private static Number readNumber(JsonReader from) throws IOException {
    String text = from.nextString();
    if (!text.chars().allMatch(character -> character == '-' || Character.isDigit(character))) {
      return Double.valueOf(text);
    }
    BigInteger whole = new BigInteger(text);
    return whole.bitLength() < Long.SIZE ? Long.valueOf(whole.longValue()) : whole;
  }

  @Override
  public void check(Type type) {
    gson.getAdapter(TypeToken.get(type));
  }

  @Override
  public String write(Object value) {
    return gson.toJson(value);
  }

  String write(Object value, Type type) {
    return gson.toJson(value, type);
  }

  @Override
  public Object read(String json, Type type) {
    return gson.fromJson(json, type);
  }

  /** Writes ISO 8601, and also reads the format of {@link #LOCAL_DATES}. */
  private static final class Dates<T extends Date> extends TypeAdapter<T> {
    private final Class<T> type;
    private final Function<Instant, T> fromInstant;

    Dates(Class<T> type, Function<Instant, T> fromInstant) {
      this.type = type;
      this.fromInstant = fromInstant;
    }

    @Override
    public void write(JsonWriter to, T value) throws IOException {
      to.value(
          value instanceof Timestamp
              ? value.toInstant().toString()
              : MILLISECONDS.format(Instant.ofEpochMilli(value.getTime())));
    }

    @Override
    public T read(JsonReader from) throws IOException {
      String text = from.nextString();
      try {
        return fromInstant.apply(Instant.parse(text));
      } catch (DateTimeParseException e) {
        return LOCAL_DATES.gson.fromJson(new JsonPrimitive(text), type);
      }
    }
  }

  /** Writes the types of java.time as text, as other languages do. */
  private static final class Times implements TypeAdapterFactory {
    @Override
    public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
      Class<? super T> raw = type.getRawType();
      if (!raw.getPackageName().equals("java.time")) {
        return null;
      }
      try {
        return new TimeAdapter<T>(raw.getMethod("parse", CharSequence.class)).nullSafe();
      } catch (NoSuchMethodException e) {
        return null;
      }
    }
  }

  private static final class TimeAdapter<T> extends TypeAdapter<T> {
    private final Method parse;

    TimeAdapter(Method parse) {
      this.parse = parse;
    }

    @Override
    public void write(JsonWriter to, T value) throws IOException {
      to.value(value.toString());
    }

    @Override
    @SuppressWarnings("unchecked")
    public T read(JsonReader from) throws IOException {
      String text = from.nextString();
      try {
        return (T) parse.invoke(null, text);
      } catch (ReflectiveOperationException e) {
        throw new IOException(text + " is not a valid " + parse.getReturnType().getSimpleName(), e);
      }
    }
  }
}
