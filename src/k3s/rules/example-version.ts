/** The version that help, messages and a new inventory give as an example. It belongs to the newest of `supportedReleases`. */
export const exampleMinor = 'v1.36';
export const exampleVersion = `${exampleMinor}.4+k3s1`;
