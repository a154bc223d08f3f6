export async function readResult(): Promise<never> {
  throw new Error("ReadResult is not implemented yet");
}
