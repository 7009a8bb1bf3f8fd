-- Written for these tests in the layout of DBeaver's generated SQL.
CREATE DATABASE dbeaver;
CREATE TABLE dbeaver.city (n int NOT NULL AUTO_INCREMENT, name varchar(9), UNIQUE KEY (n));
INSERT INTO dbeaver.city (name) VALUES
	 ('Oslo'),
	 ('Lima');
UPDATE dbeaver.city SET name='Rome' WHERE n=2;
CREATE OR REPLACE
ALGORITHM = UNDEFINED VIEW `dbeaver`.`cities` AS
select `dbeaver`.`city`.`name` AS `name` from `dbeaver`.`city`;
