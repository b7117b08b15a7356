const silence = 15_000;
export function watch(url, viewer) {
    const rows = new Map();
    let source;
    let retry;
    let failures = 0;
    function apply(update) {
        if (update.start) {
            rows.clear();
            viewer.setStatus('connecting');
        }
        for (const change of update.changes) {
            if ('deleted' in change)
                rows.delete(change.key);
            else
                rows.set(change.key, change.row);
        }
        if (update.commit === undefined)
            return;
        failures = 0;
        viewer.show(rows, update.commit);
        viewer.setStatus('live');
    }
    function connectAfter(milliseconds) {
        clearTimeout(retry);
        retry = setTimeout(connect, milliseconds);
    }
    function disconnect(status) {
        source?.close();
        clearTimeout(retry);
        viewer.setStatus(status);
    }
    function connect() {
        disconnect(document.hidden ? 'paused' : 'connecting');
        if (document.hidden)
            return;
        source = new EventSource(url);
        connectAfter(silence);
        source.addEventListener('heartbeat', () => {
            connectAfter(silence);
        });
        source.onmessage = (event) => {
            connectAfter(silence);
            apply(JSON.parse(event.data));
        };
        source.onerror = () => {
            disconnect('connecting');
            connectAfter(Math.min(500 * 2 ** failures++, 4000) * (0.5 + Math.random()));
        };
    }
    document.addEventListener('visibilitychange', connect);
    connect();
}
