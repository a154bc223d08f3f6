export async function listStreams(): Promise<never> {
  throw new Error("ListStreams is not implemented yet");
}
