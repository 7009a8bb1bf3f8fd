-- Rows for workbench.sql, whose trigger reads one table and fills another.
USE workbench;
SET AUTOCOMMIT=0;
INSERT INTO book VALUES (DEFAULT, 1, 'One'), (0, 1, 'Two');
COMMIT;
CREATE TRIGGER also_indexed AFTER INSERT ON book FOR EACH ROW SET @last = NEW.id;
