/** @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/ */
export function amountOf(quantity = '0'): number {
  const [, prefix = ' ', binary] = /([mkKMGTPE])(i)?$/.exec(quantity) ?? [];
  const power = prefix === 'm' ? -1 : ' KMGTPE'.indexOf(prefix.toUpperCase());
  return Number.parseFloat(quantity) * (binary === undefined ? 1000 : 1024) ** power;
}
