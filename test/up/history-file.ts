/** Differences of a node's files without its history: every server records a run, also one that fails or changes other nodes. */
export function withoutHistory(differences: readonly string[]): readonly string[] {
  return differences.filter((line) => !/^~ \/usr\/local\/lib\/fleet(\/k3s-history\.json)? \(/.test(line));
}
