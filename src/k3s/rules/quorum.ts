/** The number of members that etcd needs: two of three, three of five. */
export function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}
