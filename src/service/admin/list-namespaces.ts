export async function listNamespaces(): Promise<never> {
  throw new Error("ListNamespaces is not implemented yet");
}
