// What the server says about the page, in attributes of its root element.
const { root = './', job } = document.documentElement.dataset;

// The document's own address may have the reader's credentials, which fetch refuses.
const base = new URL(root, location.origin + location.pathname);

/** The job that the page shows; undefined on the page of the cluster. */
export const jobName = job;

/** Returns the address of a path of the server, which a proxy may have put below a prefix. */
export function address(path: string): string {
	return new URL(path, base).href;
}

/** Returns the address of the page of a job. */
export function jobAddress(name: string): string {
	return address(`jobs/${encodeURIComponent(name)}/`);
}
