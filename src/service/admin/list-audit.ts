export async function listAudit(): Promise<never> {
  throw new Error("ListAudit is not implemented yet");
}
