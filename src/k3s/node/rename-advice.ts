/** How to make a host give up its registered name. @param files the files that hold the name */
export function renameAdvice(files: readonly string[]): string {
  return `To register the host under another name and leave its Node behind, stop k3s and delete ${files.join(' and ')}.`;
}
