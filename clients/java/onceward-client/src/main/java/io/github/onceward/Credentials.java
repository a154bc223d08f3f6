package io.github.onceward;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** The builder's options for TLS and tokens. A null field falls back to its variable. */
final class Credentials {
  /** Leaves room for a bundle of all public CAs. */
  private static final int FILE_BYTES_MAX = 4 << 20;

  /** A longer header would exceed the 8 KiB of metadata that gRPC accepts by default. */
  private static final int TOKEN_LENGTH_MAX = 4096;

  String token;
  Path tokenFile;
  Path ca;
  Path certificate;
  Path privateKey;
  Boolean plaintext;

  /** Returns a copy that is completed from the environment. */
  Credentials resolve() {
    Credentials all = new Credentials();
    boolean hasTokenOption = token != null || tokenFile != null;
    all.token = hasTokenOption ? token : variable("ONCEWARD_TOKEN");
    all.tokenFile = hasTokenOption ? tokenFile : pathOr(null, "ONCEWARD_TOKEN_FILE");
    all.ca = pathOr(ca, "ONCEWARD_CALLER_CA");
    all.certificate = pathOr(certificate, "ONCEWARD_CALLER_CERTIFICATE");
    all.privateKey = pathOr(privateKey, "ONCEWARD_CALLER_PRIVATE_KEY");
    all.plaintext =
        plaintext != null ? plaintext : Boolean.valueOf(variable("ONCEWARD_CALLER_PLAINTEXT"));
    if (all.token != null && all.tokenFile != null) {
      String names =
          hasTokenOption ? "token or tokenFile" : "ONCEWARD_TOKEN or ONCEWARD_TOKEN_FILE";
      throw new OncewardException("set either " + names + ", not both", null);
    }
    return all;
  }

  private static String variable(String name) {
    String value = System.getenv(name);
    return value == null || value.isEmpty() ? null : value;
  }

  private static Path pathOr(Path option, String name) {
    String value = variable(name);
    return option != null || value == null ? option : Path.of(value);
  }

  boolean hasTlsFiles() {
    return ca != null || certificate != null || privateKey != null;
  }

  boolean hasToken() {
    return token != null || tokenFile != null;
  }

  /** Returns the current token, or null if none is configured. */
  String readToken() {
    if (tokenFile != null) {
      return checked(read("token file", tokenFile), "the token file " + tokenFile);
    }
    return token == null ? null : checked(token, "the token");
  }

  private static String checked(String text, String name) {
    String token = text.replaceFirst("^\\uFEFF", "").strip();
    if (token.isEmpty()) {
      throw new OncewardException(name + " is empty", null);
    }
    if (token.length() > TOKEN_LENGTH_MAX || !token.matches("[!-~]+")) {
      throw new OncewardException(
          name
              + " must contain only the token that `onceward token` prints: one line of ASCII"
              + " without spaces",
          null);
    }
    return token;
  }

  /** Reads a UTF-8 file. */
  static String read(String name, Path file) {
    // The value is not quoted, because it may be the secret itself instead of its path.
    if (file.toString().matches("(?s)ow_[\\w-]{43}\\s*|.*-----BEGIN .*")) {
      throw new OncewardException(
          "the " + name + " must be given as a path, not as the file's content", null);
    }
    byte[] bytes;
    try (InputStream in = Files.newInputStream(file)) {
      bytes = in.readNBytes(FILE_BYTES_MAX + 1);
    } catch (IOException e) {
      throw new OncewardException("cannot read the " + name + " " + file + ": " + e, e);
    }
    if (bytes.length > FILE_BYTES_MAX) {
      throw new OncewardException("the " + name + " " + file + " is larger than 4 MiB", null);
    }
    String text = new String(bytes, StandardCharsets.UTF_8);
    if (text.indexOf(0) >= 0) {
      throw new OncewardException(
          "the " + name + " " + file + " is UTF-16 or binary: save it as UTF-8 text", null);
    }
    return text;
  }
}
